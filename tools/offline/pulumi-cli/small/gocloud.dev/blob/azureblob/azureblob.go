// Package azureblob leaves out states in azblob://.
package azureblob
