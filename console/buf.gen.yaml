version: v2
inputs:
  - directory: ../proto
    paths: [../proto/tidegate/admin, ../proto/tidegate/portal]
  - directory: proto
plugins:
  - local: protoc-gen-es
    out: src/gen
    include_imports: true
    opt: target=ts
