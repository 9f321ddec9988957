package main

import "github.com/spf13/cobra"

func main() {
	run := func(*cobra.Command, []string) {}
	root := &cobra.Command{Use: "lockstep", CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true}}
	root.PersistentFlags().StringP("config", "c", "", "file")
	links := &cobra.Command{Use: "links", Run: run}
	links.Flags().Bool("dry-run", false, "change nothing")
	links.Flags().Bool("wait", false, "stand by")
	links.AddCommand(&cobra.Command{Use: "pause", Run: run})
	root.AddCommand(links)
	cobra.CheckErr(root.Execute())
}
