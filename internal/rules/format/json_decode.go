package format

import (
	"strconv"

	"lockstep/internal/rules/mask"
)

// decodeJSON decodes the document that starts at data[start].
func decodeJSON(data []byte, start int, only mask.Fields) (any, error) {
	x := borrowIndex()
	defer x.release()
	v, err := x.read(data, start, len(data))
	if err != nil {
		return nil, err
	}
	return x.Decode(v, only)
}

// Decode returns a value as Format.Decode does.
func (x *JSONIndex) Decode(v *JSONValue, only mask.Fields) (any, error) { return x.decode(v, only, 0) }

// decode decodes a value that is inside depth others.
func (x *JSONIndex) decode(v *JSONValue, only mask.Fields, depth int) (any, error) {
	switch kind := x.Text(v).Kind(); {
	case kind == '"':
		return string(x.unquote(x.Text(v))), nil
	case kind == '0':
		return decodeNumber(string(x.Text(v))), nil
	case kind == 'n':
		return nil, nil
	case kind == 't', kind == 'f':
		return kind == 't', nil
	case depth >= mask.MaxDepth:
		return nil, errTooDeep
	case kind == '{':
		return x.decodeObject(v, only, depth+1)
	}
	return x.decodeList(v, only, depth+1)
}

func decodeNumber(text string) any {
	if v, err := strconv.ParseInt(text, 10, 64); err == nil {
		return v
	}
	if v, err := strconv.ParseUint(text, 10, 64); err == nil {
		return v
	}
	v, _ := strconv.ParseFloat(text, 64) // out of range gives infinity
	return v
}

func (x *JSONIndex) decodeObject(v *JSONValue, only mask.Fields, depth int) (map[string]any, error) {
	object := map[string]any{}
	for member := range x.Members(v) {
		name, err := x.checkedName(member)
		if err != nil {
			return nil, err
		}
		if below, ok := only[string(name)]; ok || only == nil {
			key := string(name)
			if object[key], err = x.decode(member, below, depth); err != nil {
				return nil, err
			}
		}
	}
	return object, nil
}

func (x *JSONIndex) decodeList(v *JSONValue, only mask.Fields, depth int) (_ []any, err error) {
	list := make([]any, 0, 4)
	for element := range x.Members(v) {
		var decoded any
		if only.HasElement(len(list)) {
			if decoded, err = x.decode(element, only, depth); err != nil {
				return nil, err
			}
		}
		list = append(list, decoded)
	}
	return list, nil
}
