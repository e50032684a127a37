/** What `lazy-descriptors.mjs` loads. Naming the functions keeps the rest out of the bundle. */
export { enumDesc, fileDesc, messageDesc, serviceDesc } from '@bufbuild/protobuf/codegenv2';
