module coordd/internal/tools/gosec

go 1.26.7

require (
	github.com/securego/gosec/v2 v2.31.0
	golang.org/x/tools v0.54.0
)

require (
	github.com/ccojocar/zxcvbn-go v1.0.4 // indirect
	golang.org/x/mod v0.44.0 // indirect
	golang.org/x/sync v0.25.0 // indirect
)
