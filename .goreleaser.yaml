# Run by "make dist", which sets VERSION and PLATFORMS.
version: 2
project_name: coordd
snapshot:
  version_template: "{{ .Env.VERSION }}"

before:
  hooks:
    - go build -trimpath -ldflags=-w -o .completions/coordd ./cmd/coordd
    - sh -ec 'cd .completions; for shell in bash zsh fish; do ./coordd completion $shell >coordd.$shell; done'

builds:
  - &build
    id: linux-amd64
    targets: [linux_amd64_v1]
    skip: '{{ not (contains .Env.PLATFORMS "linux/amd64") }}'
    main: ./cmd/coordd
    env: ['CGO_ENABLED={{ envOrDefault "CGO_ENABLED" "0" }}']
    flags: [-trimpath]
    ldflags: [-s -w]
  - <<: *build
    id: linux-arm64
    targets: [linux_arm64_v8.0]
    skip: '{{ not (contains .Env.PLATFORMS "linux/arm64") }}'
  - <<: *build
    id: darwin-arm64
    targets: [darwin_arm64_v8.0]
    skip: '{{ not (contains .Env.PLATFORMS "darwin/arm64") }}'

archives:
  - wrap_in_directory: true
    files:
      - LICENSE
      - "*.md"
      - docs
      - deploy/[!.]* # not Compose's .env
      - {src: server/internal/dashboard/web/assets/uplot/LICENSE, dst: LICENSE.uplot}
      - {src: .completions/coordd.*, dst: completions, strip_parent: true}

nfpms:
  - formats: [deb]
    file_name_template: "{{ .ConventionalFileName }}"
    description: |-
      replicated coordination server that speaks the Redis protocol
      Locks, leader election, load balancing, queues and Redis's data types on Raft.
    maintainer: The coordd authors
    license: MIT
    section: database
    dependencies: [passwd, procps] # useradd in postinst, /bin/kill in the unit
    suggests: [redis-tools]
    scripts:
      postinstall: deploy/package/postinst
      preremove: deploy/package/prerm
      postremove: deploy/package/postrm
    contents:
      - {src: deploy/package/coordd.conf, dst: /etc/coordd/coordd.conf, type: config|noreplace}
      - {src: deploy/package/coordd.service, dst: /usr/lib/systemd/system/coordd.service}
      - {src: .completions/coordd.bash, dst: /usr/share/bash-completion/completions/coordd}
      - {src: .completions/coordd.zsh, dst: /usr/share/zsh/vendor-completions/_coordd}
      - {src: .completions/coordd.fish, dst: /usr/share/fish/vendor_completions.d/coordd.fish}
      - {src: LICENSE, dst: /usr/share/doc/coordd/copyright}
      - {src: server/internal/dashboard/web/assets/uplot/LICENSE, dst: /usr/share/doc/coordd/LICENSE.uplot}
      - {src: "*.md", dst: /usr/share/doc/coordd/}
      - {src: docs, dst: /usr/share/doc/coordd/docs, type: tree}

checksum:
  name_template: SHA256SUMS
