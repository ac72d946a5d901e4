// Package azureblob leaves out the azblob:// backend.
package azureblob

import (
	"context"
	"errors"
	"net/url"

	"gocloud.dev/blob"
)

const Scheme = "azblob"

type URLOpener struct{ MakeClient, ServiceURLOptions any }

var NewDefaultClient any

func NewDefaultServiceURLOptions() *any { return new(any) }

func (*URLOpener) OpenBucketURL(context.Context, *url.URL) (*blob.Bucket, error) {
	return nil, errors.New("this build of Pulumi has no states in azblob://")
}
