package archive

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"slices"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
)

const (
	blockBytes = 1 << 20
	// packBytes leaves room for one more block and a commit's document within one PUT.
	packBytes     = 10 << 20
	packBuffer    = packBytes + 2*blockBytes
	uploadsAtOnce = 3
	// blocksQueued are encrypted while the next fetch is under way.
	blocksQueued = 8
)

// packer adds extents to a commit. It uploads each full pack; the blocks after the last one are stored inside the commit.
type packer struct {
	archive *Archive
	commit  *commit
	tasks   *errgroup.Group // pack, and its uploads

	open   openBlock
	closed int32 // the index of the open block
	queue  chan openBlock
	queued *semaphore.Weighted // bytes; one large batch makes a block of its size
	free   chan []byte         // buffers of encrypted blocks
	sent   chan []byte         // buffers of uploaded packs

	// Until finish, only the goroutine that runs pack uses these, and the commit's blocks.
	packed     []byte // the blocks from firstBlock on
	firstBlock int
}

type openBlock struct {
	batches      []byte
	uncompressed int // how many of those bytes the producers did not compress
}

// weight is at least a full block's, so the queue has room for whatever the semaphore admits.
func (b openBlock) weight() int64 {
	return int64(min(max(len(b.batches), blockBytes), blocksQueued*blockBytes))
}

// newPacker returns a packer, and a context that ends when it fails. The caller calls finish.
func newPacker(ctx context.Context, a *Archive, c *commit) (*packer, context.Context) {
	p := &packer{archive: a, commit: c, queue: make(chan openBlock, blocksQueued), queued: semaphore.NewWeighted(blocksQueued * blockBytes),
		free: make(chan []byte, blocksQueued+2), sent: make(chan []byte, uploadsAtOnce+1)}
	p.tasks, ctx = errgroup.WithContext(ctx)
	p.tasks.SetLimit(1 + uploadsAtOnce)
	p.tasks.Go(func() error {
		for b := range p.queue {
			if err := p.pack(ctx, b); err != nil {
				return err
			}
			if p.queued.Release(b.weight()); cap(b.batches) <= 2*blockBytes {
				p.free <- b.batches[:0]
			}
		}
		return nil
	})
	return p, ctx
}

func (p *packer) add(ctx context.Context, k kept) error {
	if k.Size > 0 {
		if len(p.open.batches)+int(k.Size) > blockBytes {
			if err := p.closeBlock(ctx); err != nil {
				return err
			}
		}
		k.Block = p.closed
		p.open = openBlock{append(p.open.batches, k.batches...), p.open.uncompressed + k.uncompressed}
	}
	p.commit.Extents = append(p.commit.Extents, k.extent)
	return nil
}

func (p *packer) closeBlock(ctx context.Context) error {
	if len(p.open.batches) == 0 {
		return nil
	}
	if err := p.queued.Acquire(ctx, p.open.weight()); err != nil {
		return err
	}
	p.queue <- p.open
	p.open, p.closed = openBlock{}, p.closed+1
	select {
	case p.open.batches = <-p.free:
	default:
	}
	return nil
}

// finish waits for the uploads, and returns the blocks that go into the commit.
func (p *packer) finish(ctx context.Context) ([]byte, error) {
	closeErr := p.closeBlock(ctx)
	close(p.queue)
	if err := p.tasks.Wait(); err != nil {
		return nil, err
	}
	return p.packed, closeErr
}

func (p *packer) pack(ctx context.Context, open openBlock) (err error) {
	if len(p.packed) >= packBytes {
		p.upload(ctx)
	}
	if len(p.packed) > 0 { // most commits have one block, and need no more room
		p.packed = slices.Grow(p.packed, max(packBuffer-len(p.packed), 0))
	}
	content := open.batches
	b := block{At: int64(len(p.packed)), Zstd: open.uncompressed > len(content)/4 && len(content) <= maxDecoded}
	if b.Zstd {
		content = compressor().EncodeAll(content, nil)
	}
	p.packed, err = p.archive.key.encrypt(p.packed, content)
	if err != nil {
		return err
	}
	b.Size, b.SHA256 = int64(len(p.packed))-b.At, hex.EncodeToString(hashOf(p.packed[b.At:]))
	p.commit.Blocks = append(p.commit.Blocks, b)
	return nil
}

func (p *packer) upload(ctx context.Context) {
	random, data := rand.Text(), p.packed
	for i := p.firstBlock; i < len(p.commit.Blocks); i++ {
		p.commit.Blocks[i].Pack = random
	}
	name := packName(p.commit.Number, random)
	p.tasks.Go(func() error {
		err := p.archive.bucket.Create(ctx, name, data)
		if err == nil && cap(data) < packBuffer+blockBytes {
			p.sent <- data[:0]
		}
		return err
	})
	p.firstBlock = len(p.commit.Blocks)
	select {
	case p.packed = <-p.sent:
	default:
		p.packed = make([]byte, 0, packBuffer)
	}
}
