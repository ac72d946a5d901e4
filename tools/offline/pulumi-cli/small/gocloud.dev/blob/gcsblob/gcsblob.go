// Package gcsblob leaves out states in gs://.
package gcsblob

const Scheme = "gs"
