// Under Wine 8, a socket with keep-alive cannot connect. Windows has no such fault.
process.noDeprecation = true;
Object.assign(process.binding('tcp_wrap').TCP.prototype, { setKeepAlive: () => 0 });
