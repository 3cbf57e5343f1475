// Checks the Grafana dashboard on standard input against the schema in Grafana's Foundation SDK.
// Unknown fields, missing fields and wrong types fail.
package main

import (
	"encoding/json"
	"io"
	"log"
	"os"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
)

func main() {
	log.SetFlags(0)
	cog.NewRuntime().RegisterDataqueryVariant(prometheus.VariantConfig())
	text, err := io.ReadAll(os.Stdin)
	check(err)
	check(new(dashboard.Dashboard).UnmarshalJSONStrict(text))
	var board dashboard.Dashboard
	check(json.Unmarshal(text, &board))
	check(board.Validate())
}

// The SDK may report success as an empty list of errors.
func check(err error) {
	if err != nil && err.Error() != "" {
		log.Fatal(err)
	}
}
