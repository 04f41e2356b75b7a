# `make docs` copies this file beside the folder `pages`, which has the repository's layout so that relative links work.
site_name: moldau
docs_dir: pages
use_directory_urls: false
strict: true
theme:
  name: readthedocs
  highlightjs: false # It would be loaded from another site.
extra_css: [tools/docs/tables.css]
plugins: [search]
hooks: [hooks.py]
validation:
  links:
    not_found: warn
    anchors: warn
    absolute_links: warn
    unrecognized_links: warn
