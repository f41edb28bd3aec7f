# From the repository root: docker build -f deploy/Dockerfile -t coordd .
# For an image with a shell, add --build-arg BASE=alpine:3.22.
ARG BASE=scratch

FROM --platform=$BUILDPLATFORM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG TARGETOS TARGETARCH
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath -ldflags="-s -w" -o /coordd ./cmd/coordd
RUN sh deploy/image-files.sh /coordd /image

FROM $BASE
COPY --from=build /image/root/ /
COPY --from=build --chown=10001:10001 /image/data /data
USER 10001:10001
WORKDIR /data
VOLUME /data
ENV COORDD_ADDR=0.0.0.0:6379 COORDD_HTTP_ADDR=0.0.0.0:9379 COORDD_DIR=/data/node
EXPOSE 6379 9379 16379
HEALTHCHECK --interval=5s --start-period=1m CMD ["coordd", "health", "http://127.0.0.1:9379/readyz"]
ENTRYPOINT ["coordd"]
