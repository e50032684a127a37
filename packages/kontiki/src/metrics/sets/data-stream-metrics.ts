import { counter, defineMetrics, gauge, type Instruments, timer } from '../definition.js';

/** The data stream port of a server (spec: wire-netty B20). */
export const DATA_STREAM_METRICS = defineMetrics({
  application: 'ratis_netty',
  component: 'stream_server',
  description: 'Data streams of a server',
  metrics: {
    num_requests_channel_read: counter('Packets received'),
    num_requests_header: counter('Streams accepted'),
    num_requests_state_machine_stream: counter('Streams that the state machine was asked to open'),
    state_machine_stream_latency: timer('Opening a stream in the state machine'),
    state_machine_stream_success_reply_count: counter('Streams that the state machine opened'),
    state_machine_stream_fail_reply_count: counter('Streams that the state machine refused'),
    num_requests_local_write: counter('Packets given to the state machine'),
    local_write_latency: timer('Writing a packet, with its sync and close'),
    local_write_success_reply_count: counter('Packets that the state machine wrote'),
    local_write_fail_reply_count: counter('Packets that the state machine failed to write'),
    num_requests_remote_write: counter('Packets forwarded, counted for each successor'),
    remote_write_latency: timer('From forwarding a packet to the reply of the successor'),
    remote_write_success_reply_count: counter('Forwarded packets that were acknowledged'),
    remote_write_fail_reply_count: counter('Streams that failed at a successor'),
    received_bytes: counter('Data received in streams'),
    failed_streams: counter('Streams that failed or were aborted'),
    fetched_streams: counter('Missed streams that were copied from another member'),
    open_streams: gauge('Streams that are open, read-only ones included'),
  },
});

export type DataStreamInstruments = Instruments<(typeof DATA_STREAM_METRICS)['metrics']>;
