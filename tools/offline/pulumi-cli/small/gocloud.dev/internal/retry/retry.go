// Package retry leaves out the calls to clouds.
package retry

type ContextError struct{ CtxErr, FuncErr error }

func (e *ContextError) Error() string { return e.CtxErr.Error() }
