# The image has the program, the authorities that public certificates come from, and nothing else: no shell, no package,
# no user but the one that runs it.
FROM golang:1.26.8 AS build
WORKDIR /src
COPY . .
# The context has no git history, so pass the commit for lockstep version. VERSION replaces the whole version.
ARG COMMIT
ARG VERSION
ENV CGO_ENABLED=0
RUN --mount=type=cache,target=/go/pkg/mod --mount=type=cache,target=/root/.cache/go-build \
    go build -trimpath -ldflags "-s -w -X main.version=${VERSION} -X main.commit=${COMMIT}" -o /image/usr/local/bin/lockstep ./cmd/lockstep
# A new named volume takes content and owner from the image: without these directories it would be root's.
RUN mkdir -p /image/var/lib/lockstep /image/keys

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /image/usr/local/bin/lockstep /usr/local/bin/lockstep
COPY --from=build --chown=65532:65532 --chmod=0700 /image/var/lib/lockstep /var/lib/lockstep
COPY --from=build --chown=65532:65532 --chmod=0700 /image/keys /keys
ENV PATH=/usr/local/bin
# Commands find the mounted lockstep.yaml here, without -c.
WORKDIR /etc/lockstep
USER 65532:65532
EXPOSE 7480 7481 7482
ENTRYPOINT ["/usr/local/bin/lockstep"]
CMD ["run"]
