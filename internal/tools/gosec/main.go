// Gosec runs gosec's rules and analyzers on packages, and exits with status 1 if they find anything.
//
//	gosec DIR EXCLUDED-RULE,... PACKAGE...
//
// gosec's own command takes minutes longer: it links the SDKs of three AI services, and it
// compiles each scanned package again. This is a separate module to keep its dependencies
// out of the server.
package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strings"

	"github.com/securego/gosec/v2"
	"github.com/securego/gosec/v2/analyzers"
	"github.com/securego/gosec/v2/issue"
	"github.com/securego/gosec/v2/rules"
	"golang.org/x/tools/go/packages"
)

func main() {
	if len(os.Args) < 4 {
		fmt.Fprintln(os.Stderr, "usage: gosec DIR EXCLUDED-RULE,... PACKAGE...")
		os.Exit(2)
	}
	issues, err := scan(os.Args[1], strings.Split(os.Args[2], ","), os.Args[3:])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	for _, i := range issues {
		fmt.Printf("%s: %s: %s\n", i.FileLocation(), i.RuleID, i.What)
	}
	if len(issues) > 0 {
		os.Exit(1)
	}
}

func scan(dir string, excluded, patterns []string) ([]*issue.Issue, error) {
	all, err := packages.Load(&packages.Config{Dir: dir, Mode: gosec.LoadMode}, patterns...)
	if err != nil {
		return nil, err
	}
	if packages.PrintErrors(all) > 0 || len(all) == 0 {
		return nil, errors.New("cannot load the packages")
	}
	a := gosec.NewAnalyzer(gosec.NewConfig(), false, false, false, 1, log.New(io.Discard, "", 0))
	a.LoadRules(rules.Generate(false, rules.NewRuleFilter(true, excluded...)).RulesInfo())
	a.LoadAnalyzers(analyzers.Generate(false, analyzers.NewAnalyzerFilter(true, excluded...)).AnalyzersInfo())
	for _, p := range all {
		a.CheckRules(p)
		a.CheckAnalyzers(p)
	}
	issues, _, _ := a.Report()
	return issues, nil
}
