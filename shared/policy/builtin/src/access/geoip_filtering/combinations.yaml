bad:
  - {headers: {X-Forwarded-For: 192.0.2.1}, reason: GEOIP_FILTERING_INVALID}
