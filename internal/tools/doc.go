// Package tools has the scripts and programs that the Makefile and CI run, and the tests of the scripts.
package tools
