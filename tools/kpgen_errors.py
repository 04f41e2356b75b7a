"""Writes the C function that answers a whole request with one error."""
from kpgen_codec import Out
from kpgen_schema import Field, Schema, SchemaError, Struct


def echo(o: Out, f: Field, to: str, value: str) -> None:
    o(f'{to}{f.c} = ' + (f'arena_slice_dup(a, {value});' if f.type == 'string' else f'{value};'))


def fill_error(o: Out, asked: Struct, answer: Struct, q: str, r: str, depth: int) -> None:
    """Sets the outermost error codes of `answer`. Where it has none of its own, its one array gets an element for each of
    the request's, with the fields that name the element."""
    if any(f.name == 'error_code' and f.versions == answer.versions for f in answer.fields):
        o(f'{r}error_code = error;')
        return
    sources, targets = ([f for f in s.fields if f.array and f.tag is None] for s in (asked, answer))
    if len(sources) != 1 or len(targets) != 1 or not targets[0].struct:
        raise SchemaError(f'{answer.name} is not refusable: it needs an error code, or one array as its request has')
    source, target, i = sources[0], targets[0], f'i{depth}'
    o(f'{r}{target.c}_n = {q}{source.c}_n > 0 ? {q}{source.c}_n : 0;')
    o(f'{r}{target.c} = arena_zalloc(a, (size_t){r}{target.c}_n, sizeof *{r}{target.c});')
    o.open(f'for (int32_t {i} = 0; {i} < {r}{target.c}_n; {i}++)')
    q, r = f'{q}{source.c}[{i}]', f'{r}{target.c}[{i}]'
    o(f'{target.struct.c}_init(&{r});')
    element = source.struct or Struct(source.type, source.versions)
    for f in target.struct.fields:
        if f.array:
            continue
        if any((x.name, x.type) == (f.name, f.type) for x in element.fields):
            echo(o, f, r + '.', f'{q}.{f.c}')
        elif not source.struct and f.entity and f.entity == source.entity:
            echo(o, f, r + '.', q)
    fill_error(o, element, target.struct, q + '.', r + '.', depth + 1)
    o.close()


def error_response(schema: Schema, h: Out, c: Out) -> None:
    """kp_NAME_response_error(arena[, request], error): the response that refuses the whole request."""
    asked, answer = (m.root for m in schema.messages)
    body = Out()
    fill_error(body, asked, answer, 'q->', 'r->', 0)
    request = f'const struct {asked.c} *q, ' if 'q->' in body.text() else ''
    head = f'struct {answer.c} *{answer.c}_error(struct arena *a, {request}int16_t error)'
    h(head + ';')
    c(head)
    c.open('')
    c(f'struct {answer.c} *r = arena_alloc(a, sizeof *r);')
    c(f'{answer.c}_init(r);')
    for line in body.lines:
        c(line)
    c('return r;')
    c.close()
