# Envoy with two APIs, an overload manager, and the buffer limits that its manual advises for an edge proxy. It has no
# admin listener.
overload_manager:
  # A loopback client fills the heap within the manual's 0.25 s.
  refresh_interval: 0.02s
  resource_monitors:
    - name: &heap envoy.resource_monitors.fixed_heap
      typed_config:
        '@type': type.googleapis.com/envoy.extensions.resource_monitors.fixed_heap.v3.FixedHeapConfig
        max_heap_size_bytes: ${heap_bytes}
  actions:
    - name: envoy.overload_actions.shrink_heap
      triggers: [{name: *heap, threshold: {value: 0.95}}]
    - name: envoy.overload_actions.stop_accepting_requests
      triggers: [{name: *heap, threshold: {value: 0.98}}]
  loadshed_points:
    # Ends uploads that have already been accepted.
    - name: envoy.load_shed_points.http1_server_abort_dispatch
      triggers: [{name: *heap, threshold: {value: 0.98}}]
static_resources:
  listeners:
    - address: {socket_address: {address: ${host}, port_value: ${port}}}
      per_connection_buffer_limit_bytes: 32768
      filter_chains:
        - filters:
            - name: http
              typed_config:
                '@type': type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: http
                route_config:
                  virtual_hosts:
                    - name: all
                      domains: ['*']
                      routes:
                        - {match: {prefix: /healthy/}, route: {cluster: healthy}}
                        - match: {prefix: /noisy/orders}
                          route: {cluster: noisy}
                        - match: {prefix: /noisy/}
                          route: {cluster: noisy}
                          typed_per_filter_config:
                            buffer:
                              '@type': type.googleapis.com/envoy.extensions.filters.http.buffer.v3.BufferPerRoute
                              disabled: true
                http_filters:
                  - name: buffer
                    typed_config:
                      '@type': type.googleapis.com/envoy.extensions.filters.http.buffer.v3.Buffer
                      max_request_bytes: 10485760
                  - name: router
                    typed_config:
                      '@type': type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
  clusters:
    - name: healthy
      per_connection_buffer_limit_bytes: 32768
      load_assignment: &backend
        cluster_name: backend
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: ${upstream_host}, port_value: ${upstream_port}}}}
    - name: noisy
      per_connection_buffer_limit_bytes: 32768
      load_assignment: *backend
