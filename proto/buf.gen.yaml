# Run `buf generate` in this folder after changing a file, and then `npm run format`.
version: v2
clean: true
plugins:
  - local: [npx, --yes, '@bufbuild/protoc-gen-es@2']
    strategy: all
    out: ../packages/server/src/grpc/generated
    opt: [target=ts, erasable_syntax=true]
