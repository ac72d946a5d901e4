// Package s3blob leaves out the s3:// backend.
package s3blob
