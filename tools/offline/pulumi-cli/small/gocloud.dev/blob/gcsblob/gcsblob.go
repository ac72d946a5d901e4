// Package gcsblob leaves out the gs:// backend.
package gcsblob

const Scheme = "gs"
