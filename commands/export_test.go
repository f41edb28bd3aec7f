package commands

import (
	"sync"

	"coordd/store"
)

func (e *Engine) Table() *Table             { return e.table }
func (e *Engine) Store() *store.Store       { return e.store }
func (e *Engine) StoreMutex() *sync.RWMutex { return &e.mu }

const MaxName = maxName
