good:
  headers: {Content-Type: text/xml}
  body: '<order id="1"><item>lamp</item></order>'
bad:
  - body: <a><a><a><a><a><a><a><a><a><a><a><a><a><a><a><a><a><a><a><a><a></a></a></a></a></a></a></a></a></a></a></a></a></a></a></a></a></a></a></a></a></a>
    reason: XML_THREAT_MAX_DEPTH
