//go:build tools

// Keeps franz-go in go.mod. Only its own tests are compiled.
package main

import _ "github.com/twmb/franz-go/pkg/kgo"
