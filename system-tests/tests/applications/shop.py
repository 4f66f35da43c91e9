"""A FastAPI application that knows nothing of a gateway or a prefix."""

import os

from fastapi import FastAPI
from fastapi.middleware.gzip import GZipMiddleware

app = FastAPI()
app.add_middleware(GZipMiddleware)


@app.get("/items/")
def items() -> list[str]:
    return [f"item {number}" for number in range(1000)]


@app.get("/process")
def process() -> dict[str, int]:
    return {"pid": os.getpid()}


@app.post("/process")
def order(body: dict[str, int]) -> dict[str, int]:
    return body | process()
