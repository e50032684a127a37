version: v2
clean: false
plugins:
  # From node_modules/.bin, which `npm run generate` puts on the PATH: no network.
  - local: protoc-gen-es
    out: src/proto/gen
    opt:
      - target=ts
      - import_extension=js
      - erasable_syntax=true
