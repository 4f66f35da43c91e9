volatile: {signature: '(created|expires)=[\d.]+|signature="[\w+/=]+"'}
