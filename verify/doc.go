// Package verify compares the records of a link's source and target through the offset map. It reads both clusters and the
// link's state, and writes only its results, to the state topic. It knows neither the service nor failovers, except from the state topic.
package verify
