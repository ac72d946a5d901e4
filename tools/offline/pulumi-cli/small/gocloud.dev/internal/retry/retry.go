// Package retry leaves out the calls to cloud APIs.
package retry

type ContextError struct{ CtxErr, FuncErr error }

func (e *ContextError) Error() string { return e.CtxErr.Error() }
