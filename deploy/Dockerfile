# From the repository root: docker build -f deploy/Dockerfile -t coordd .
FROM --platform=$BUILDPLATFORM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG TARGETOS TARGETARCH
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath -ldflags="-s -w" -o /coordd ./cmd/coordd

FROM alpine:3.22
RUN adduser -D -H -u 10001 coordd && install -d -o coordd -g coordd /data
COPY --from=build /coordd /usr/local/bin/coordd
USER 10001:10001
WORKDIR /data
VOLUME /data
ENV COORDD_ADDR=0.0.0.0:6379 COORDD_HTTP_ADDR=0.0.0.0:9379 COORDD_DIR=/data/node
EXPOSE 6379 9379 16379
HEALTHCHECK --interval=5s --start-period=1m CMD ["wget", "-q", "-O", "/dev/null", "http://127.0.0.1:9379/readyz"]
ENTRYPOINT ["coordd"]
