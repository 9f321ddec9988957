// Package ui prints to the terminal and prompts on it: tables, JSON and CSV, plans and their confirmation, progress and exit codes.
// It knows no broker and no service.
package ui
