// Package azureblob leaves out the azblob:// backend.
package azureblob
