apiVersion: tidegate/v1
kind: Application
metadata: {name: " "}
