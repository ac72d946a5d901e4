// Package s3blob leaves out states in s3://.
package s3blob
