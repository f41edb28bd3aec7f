package rdb

import (
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
)

// Opcodes, which stand where a value's type can. See also functionForm.
const (
	opTemplate      = 242
	opKeyMeta       = 243 // in Valkey: a slot import
	opSlotInfo      = 244
	opRCFunction    = 246 // Redis 7.0 release candidates
	opModuleAux     = 247
	opIdle          = 248
	opFrequency     = 249
	opAux           = 250
	opResizeDB      = 251
	opExpireMillis  = 252
	opExpireSeconds = 253
	opSelectDB      = 254
	opEOF           = 255
)

const (
	magicBytes      = 9
	valkeyMagic     = "VALKEY080"
	checksumVersion = 5 // the first that ends in a checksum
)

// RecordType says what a Record holds.
type RecordType uint8

// The types of records.
const (
	KeyRecord         RecordType = iota
	UnsupportedRecord            // a key of a type that coordd lacks, or an inconsistent one; Text says which
	FunctionRecord               // Text is the source of a library
	AuxRecord                    // Key and Text are a property of the file
	IgnoredRecord                // Text describes data that is not a key and was skipped
)

// Record is one item of an RDB file. Its strings share memory with their neighbours in
// the file, so clone those that are kept.
type Record struct {
	Type      RecordType
	DB        int
	Key       string
	Text      string
	Value     Value
	Deadline  int64 // Unix milliseconds; 0 if the key does not expire
	Idle      int64 // seconds; -1 if not recorded
	Frequency int64 // LFU counter; -1 if not recorded
}

// FileReader reads an RDB file of Redis or Valkey, holding one value at a time.
type FileReader struct {
	r         reader
	version   int
	db        int
	templates templates
}

// NewFileReader reads the header of a file. It accepts newer versions: see newer.go and Warning.
func NewFileReader(in io.Reader) (*FileReader, error) {
	f := &FileReader{r: reader{src: &source{in: in}}}
	magic := f.r.cut(magicBytes)
	if err := f.r.src.err; err != nil && err != io.EOF {
		return nil, err
	}
	if strings.HasPrefix(magic, "COORDDBK") {
		return nil, errors.New("this is a coordd backup, not an RDB file: use coordd restore")
	}
	if strings.HasPrefix(magic, "VCS") {
		return nil, errors.New(`this file is compressed as a whole: have Valkey save it again with "rdbcompression yes"`)
	}
	digits, valkey := strings.CutPrefix(magic, "VALKEY")
	if !valkey {
		digits = strings.TrimPrefix(magic, "REDIS")
	}
	f.version, _ = strconv.Atoi(digits)
	if digits == magic || f.version < 1 {
		return nil, errors.New("not an RDB file: it does not start with REDIS or VALKEY and a version")
	}
	f.r.setVersion(f.version)
	if valkey != f.r.valkey {
		return nil, fmt.Errorf("RDB version %d is not supported with the header %s: Redis has the versions below %d, and Valkey the others", f.version, magic, valkeyVersion)
	}
	return f, nil
}

// Next returns the next record, or io.EOF once the checksum has been verified.
func (f *FileReader) Next() (*Record, error) {
	start := f.r.offset()
	f.r.room, f.r.spare = math.MaxInt, math.MaxInt // a real file may compress as well as LZF allows
	rec := new(Record)
	err := f.read(rec)
	switch cause := f.r.src.err; {
	case !f.r.fault && err == nil:
		return rec, nil
	case !f.r.fault:
		return nil, err
	case cause == io.EOF:
		return nil, fmt.Errorf("the RDB file is truncated: it ends in the record at byte %d", start)
	case cause != nil:
		return nil, cause
	case f.r.newer:
		return nil, fmt.Errorf("%s, and the record at byte %d (key %.100q) is corrupt or has a new layout: save the file again, or use a newer coordd",
			describeNewer(f.version), start, rec.Key)
	}
	return nil, fmt.Errorf("the RDB file is corrupt: malformed record at byte %d (key %.100q)", start, rec.Key)
}

func (f *FileReader) read(rec *Record) error {
	r := &f.r
	blank := Record{Idle: -1, Frequency: -1}
	for *rec = blank; !r.fault; {
		switch op := r.byte(); op {
		case opEOF:
			return f.finish()
		case opSelectDB:
			f.db = r.count(1)
		case opExpireSeconds:
			rec.Deadline = max(r.signed(4)*1000, 1)
		case opExpireMillis:
			rec.Deadline = max(r.signed(timeBytes), 1)
		case opIdle:
			rec.Idle = int64(r.length())
		case opFrequency:
			rec.Frequency = int64(r.byte())
		case opResizeDB:
			r.skipLengths(2)
		case opSlotInfo:
			r.skipLengths(3)
		case opAux:
			rec.Type, rec.Key, rec.Text = AuxRecord, r.string(), r.string()
			return nil
		case functionForm:
			rec.Type, rec.Text = FunctionRecord, r.string()
			return nil
		case opRCFunction:
			rec.Type, rec.Text = FunctionRecord, r.rcFunction()
			return nil
		case opModuleAux:
			rec.Type, rec.Text = IgnoredRecord, "global data of "+r.skipModule()
			return nil
		case opKeyMeta:
			if r.valkey {
				r.string()
				r.skipLengths(2 * r.count(2))
				rec.Type, rec.Text = IgnoredRecord, "an unfinished slot migration, whose keys may be incomplete"
				return nil
			}
			r.skipKeyMeta()
		case opTemplate:
			if !r.v15 {
				return f.unknownType(op)
			}
			if err := f.templates.define(r); err != nil {
				return err
			}
		default:
			if empty, err := f.readKey(rec, op); !empty {
				return err
			}
			*rec = blank // old servers could save empty collections, which Redis skips too
		}
	}
	return nil
}

func (f *FileReader) unknownType(form byte) error {
	if f.r.newer {
		return f.unsettled(form)
	}
	return fmt.Errorf("the RDB file is corrupt or from an unsupported server: unknown type %d at byte %d", form, f.r.offset()-1)
}

func (f *FileReader) readKey(rec *Record, form byte) (empty bool, err error) {
	r := &f.r
	if !r.hasForm(form) {
		return false, f.unknownType(form)
	}
	rec.DB, rec.Key = f.db, r.string()
	switch form {
	case moduleForm:
		rec.Type, rec.Text = UnsupportedRecord, r.skipModule()
	case arrayForm:
		rec.Type, rec.Text = UnsupportedRecord, "type array"
		r.skipArray()
	case gcraForm:
		rec.Type, rec.Text = UnsupportedRecord, "type gcra"
		r.length() // a timestamp
	default:
		return f.readValue(rec, form)
	}
	return false, nil
}

// readValue reads a value of a type that coordd has.
func (f *FileReader) readValue(rec *Record, form byte) (empty bool, err error) {
	r, v := &f.r, &rec.Value
	r.flaw = ""
	if form != templatePackRefForm && form != templateArrayRefForm {
		v.read(r, form)
	} else if err := f.templates.readHash(r, rec, form); err != nil {
		return false, err
	}
	isCollection := v.Kind != String && v.Kind != StreamKind
	empty = !r.fault && r.flaw == "" && isCollection && len(v.Elems) == 0
	r.expect(empty || r.fault || v.Valid(), "value with a repeated or invalid element")
	if r.flaw != "" {
		rec.Type, rec.Text, *v = UnsupportedRecord, r.flaw, Value{}
	}
	return empty, nil
}

func (f *FileReader) finish() error {
	r := &f.r
	if f.version >= checksumVersion {
		// With "rdbchecksum no" the stored checksum is zero.
		if computed, stored := r.checksum(), r.fixed(8); stored != 0 && stored != computed {
			return errors.New("the RDB file is corrupt: wrong checksum")
		}
	}
	// Other trailing bytes are harmless: "redis-cli --rdb -" leaves its end marker there.
	if (r.rest != "" || r.refill(1)) && (r.rest[0] == '*' || r.rest[0] == '#') {
		return errors.New("this is an append-only file with commands after its RDB preamble; start Redis on it and run SAVE")
	}
	return io.EOF
}

// rcFunction reads a library whose name and engine are stored apart from its source.
func (r *reader) rcFunction() string {
	name, engine := r.string(), r.string()
	if r.length() != 0 {
		r.string() // description
	}
	return "#!" + strings.ToLower(engine) + " name=" + name + "\n" + r.string()
}
