package archive

import (
	"context"
	"crypto/rand"
	"encoding/hex"

	"golang.org/x/sync/errgroup"
)

const (
	blockBytes = 1 << 20
	// packBytes leaves room for one more block and a commit's document within one PUT.
	packBytes     = 10 << 20
	uploadsAtOnce = 3
)

// packer adds extents to a commit. It uploads each full pack; the blocks after the last one are stored inside the commit.
type packer struct {
	archive *Archive
	commit  *commit
	uploads *errgroup.Group

	batches      []byte // of the open block
	uncompressed int    // how many of those bytes the producers did not compress
	pack         []byte // the blocks from firstBlock on
	firstBlock   int
}

// newPacker returns a packer, and a context that ends when an upload fails. The caller waits for uploads.
func newPacker(ctx context.Context, a *Archive, c *commit) (*packer, context.Context) {
	p := &packer{archive: a, commit: c}
	p.uploads, ctx = errgroup.WithContext(ctx)
	p.uploads.SetLimit(uploadsAtOnce)
	return p, ctx
}

func (p *packer) add(ctx context.Context, k kept) error {
	if k.Size > 0 {
		if len(p.batches)+int(k.Size) > blockBytes {
			if err := p.closeBlock(ctx); err != nil {
				return err
			}
		}
		k.Block = int32(len(p.commit.Blocks))
		p.batches = append(p.batches, k.batches...)
		p.uncompressed += k.uncompressed
	}
	p.commit.Extents = append(p.commit.Extents, k.extent)
	return nil
}

func (p *packer) closeBlock(ctx context.Context) (err error) {
	if len(p.batches) == 0 {
		return nil
	}
	if len(p.pack) >= packBytes {
		p.upload(ctx)
	}
	content := p.batches
	b := block{At: int64(len(p.pack)), Zstd: p.uncompressed > len(content)/4 && len(content) <= maxDecoded}
	if b.Zstd {
		content = compressor().EncodeAll(content, nil)
	}
	if p.pack, err = p.archive.key.encrypt(p.pack, content); err != nil {
		return err
	}
	b.Size, b.SHA256 = int64(len(p.pack))-b.At, hex.EncodeToString(hashOf(p.pack[b.At:]))
	p.commit.Blocks = append(p.commit.Blocks, b)
	p.batches, p.uncompressed = p.batches[:0], 0
	return nil
}

func (p *packer) upload(ctx context.Context) {
	random, data := rand.Text(), p.pack
	for i := p.firstBlock; i < len(p.commit.Blocks); i++ {
		p.commit.Blocks[i].Pack = random
	}
	name := packName(p.commit.Number, random)
	p.uploads.Go(func() error { return p.archive.bucket.Create(ctx, name, data) })
	p.pack, p.firstBlock = make([]byte, 0, packBytes+2*blockBytes), len(p.commit.Blocks)
}
