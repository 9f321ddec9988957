package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"lockstep/api"
)

// signInLink is the output of lockstep console.
type signInLink struct {
	Schema int    `json:"schema"`
	URL    string `json:"url"`
}

func (a *app) consoleCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "console",
		Short: "Print a link that signs in to the web console",
		Long: `Print a link that signs in to the web console. The link has this command's token, so keep it
secret. Without api.tokens, it works until the service restarts.`,
		Example: `  lockstep console`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.CheckOutput("table", "json"); err != nil {
				return err
			}
			link, err := a.SignInLink(cmd)
			if err != nil {
				return err
			}
			if a.Output == "json" {
				return a.Print(signInLink{api.Schema, link}, nil)
			}
			_, err = fmt.Fprintln(a.Stdout, link)
			return err
		},
	}
}
