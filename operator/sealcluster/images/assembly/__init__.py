"""Makes cluster images: downloads their inputs, assembles them in the content store, and writes archives."""
